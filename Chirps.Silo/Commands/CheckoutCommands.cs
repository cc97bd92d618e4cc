using System.CommandLine;

namespace Chirps.Silo.Commands;

/// <summary>Commands that need a source checkout. The script <c>chirps</c> there runs them; the program itself only points to it.</summary>
internal static class CheckoutCommands
{
    public static Command MakeTest() => Make("test", "Build and run the tests (from a checkout: ./chirps test)");

    public static Command MakeBench() => Make("bench", "Build and run the benchmarks (from a checkout: ./chirps bench)");

    private static Command Make(string name, string description)
    {
        var command = new Command(name, description) { TreatUnmatchedTokensAsErrors = false };
        command.SetAction(parsed =>
        {
            parsed.InvocationConfiguration.Error.WriteLine($"chirps {name}: requires a source checkout; run ./chirps {name} there");
            return ExitCode.Usage;
        });
        return command;
    }
}
