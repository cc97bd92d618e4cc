namespace Chirps.Tests;

/// <summary>Needs Windows, or Wine as in the group <c>wine</c>.</summary>
public sealed class NeedsWindowsAttribute : RequirementAttribute
{
    public override string? Missing => OperatingSystem.IsWindows() ? null : "It needs Windows. Under Wine: ./chirps test wine";
}

/// <summary>Needs signals, file modes, a shell or <c>/proc</c>.</summary>
public sealed class NeedsLinuxAttribute : RequirementAttribute
{
    public override string? Missing => OperatingSystem.IsLinux() ? null : "It uses signals, file modes or programs of Linux.";
}
