namespace Chirps.Tests.Released;

/// <summary>Needs the program <c>chirps</c> of every released version.</summary>
public sealed class NeedsReleasedProgramsAttribute : RequirementAttribute
{
    public override string? Missing
        => ReleasedVersion.All.FirstOrDefault(static version => !File.Exists(version.Program)) is { } missing ? $"The program of version {missing.Name} is not built: test/released/prepare.sh" : null;
}
