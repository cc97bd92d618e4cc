namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>A program and the processes that it has started, also those whose parent has exited.</summary>
internal interface IProcessGroup
{
    /// <summary>The process id of the program.</summary>
    int Id { get; }

    /// <summary>The exit code of the program; <see langword="null"/> while it runs.</summary>
    int? ExitCode { get; }

    /// <summary>Whether a process of the group still runs.</summary>
    bool IsRunning { get; }

    /// <summary>Removes the processes that have started a session of their own from the group, such as a server that the program has started.</summary>
    void ExcludeDaemons();

    /// <summary>Asks all processes to terminate.</summary>
    void Terminate();

    /// <summary>Kills all processes. Repeat it while <see cref="IsRunning"/>, because one may have just started another.</summary>
    void Kill();
}
