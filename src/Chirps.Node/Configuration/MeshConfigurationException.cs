namespace Chirps.Node;

/// <summary>Thrown when a node cannot start with its configuration. The message names each key, and what is accepted.</summary>
public sealed class MeshConfigurationException : Exception
{
    /// <summary>Creates the exception for one key.</summary>
    public MeshConfigurationException(string key, string problem, Exception? inner = null)
        : base($"{key}: {problem}", inner)
        => Problems = [(key, problem)];

    /// <summary>Creates the exception for several keys.</summary>
    public MeshConfigurationException(IReadOnlyList<(string Key, string Problem)> problems)
        : base(string.Join(Environment.NewLine, problems.Select(problem => $"{problem.Key}: {problem.Problem}")))
        => Problems = problems;

    /// <summary>The invalid keys, for example <c>Chirps:Mesh:ListenAddress</c>, and the problem of each.</summary>
    public IReadOnlyList<(string Key, string Problem)> Problems { get; }
}
