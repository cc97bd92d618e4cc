using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Simulates a process that dies: after a number of steps, every change of the directory fails.</summary>
internal sealed class DyingDirectory(ILogDirectory directory) : ILogDirectory
{
    /// <summary>Number of remaining name changes and directory syncs.</summary>
    public int StepsLeft { get; set; } = int.MaxValue;

    public IReadOnlyList<string> Files() => directory.Files();

    public ILogFile Create(string name)
    {
        Step();
        return directory.Create(name);
    }

    public ILogFile Open(string name) => directory.Open(name);

    public void Delete(string name)
    {
        Step();
        directory.Delete(name);
    }

    public void Rename(string from, string to)
    {
        Step();
        directory.Rename(from, to);
    }

    public void Sync()
    {
        Step();
        directory.Sync();
    }

    private void Step()
    {
        if (StepsLeft-- <= 0)
        {
            StepsLeft = 0;
            throw new IOException("The process has died.");
        }
    }
}
