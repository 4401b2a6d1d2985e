"""A script for torchrun, without any Tally code: it sorts points into three rings."""
import torch
import torch.distributed as dist

dist.init_process_group("gloo")
torch.manual_seed(0)
points = torch.rand(2000, 2) * 2 - 1
rings = (points.norm(dim=1) * 3).clamp(max=2).long()
data = torch.utils.data.TensorDataset(points, rings)
loader = torch.utils.data.DataLoader(data, batch_size=50, sampler=torch.utils.data.DistributedSampler(data))

model = torch.nn.Sequential(torch.nn.Linear(2, 64), torch.nn.ReLU(), torch.nn.Linear(64, 3))
parallel = torch.nn.parallel.DistributedDataParallel(model)
optimizer = torch.optim.Adam(model.parameters(), lr=0.02)
schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 30)

for epoch in range(30):
    loader.sampler.set_epoch(epoch)
    for x, y in loader:
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(parallel(x), y).backward()
        optimizer.step()
    schedule.step()

if dist.get_rank() == 0:
    print(f"accuracy {(model(points).argmax(1) == rings).float().mean():.3f}")
dist.destroy_process_group()
