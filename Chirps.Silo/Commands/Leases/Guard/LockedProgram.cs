using System.Globalization;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>The program that a guard runs.</summary>
/// <param name="Lease">The name of the lease.</param>
/// <param name="Grace">The longest time between SIGTERM and SIGKILL.</param>
/// <param name="Path">The file of the program.</param>
/// <param name="Command">The program as it was typed, and its arguments.</param>
internal sealed record LockedProgram(string Lease, TimeSpan Grace, string Path, string[] Command)
{
    public static LockedProgram FromArguments(string[] arguments)
        => new(arguments[0], TimeSpan.FromTicks(long.Parse(arguments[1], CultureInfo.InvariantCulture)), arguments[2], arguments[3..]);

    public string[] ToArguments() => [Lease, Grace.Ticks.ToString(CultureInfo.InvariantCulture), Path, .. Command];
}
