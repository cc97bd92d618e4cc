using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>An event that a sequence can contain.</summary>
/// <param name="Name">Its name.</param>
/// <param name="RunAsync">Causes it, at the given node if it needs one.</param>
/// <param name="Missing">What this machine lacks for it; <see langword="null"/> if it can cause it.</param>
internal sealed record Happening(string Name, Func<Deployment, Node, Task> RunAsync, string? Missing = null);
