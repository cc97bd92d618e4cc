namespace Chirps.Tests.Deploy;

/// <summary>A theory that runs in a minimal Debian. It is skipped, with the reason, unless it is requested and possible.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class MinimalRootTheoryAttribute : TheoryAttribute
{
    /// <param name="release">The release of Debian that the test installs.</param>
    public MinimalRootTheoryAttribute(string release) => Skip = MinimalRoot.Missing ?? MinimalRoot.FindMirrorFault(release);
}
