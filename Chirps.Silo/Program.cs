using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Leases.Guard;

return args is [LockGuard.Name, _, _, _, _, _, _, ..] ? LockGuard.Run(args) : await CommandTree.RunAsync(args);
