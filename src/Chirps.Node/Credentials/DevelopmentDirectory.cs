namespace Chirps.Node.Credentials;

/// <summary>
/// The directory of the development authority. It belongs to the user, so that programs started in different directories trust
/// each other. <c>dev-certs</c> in the data directory is a link to it; an authority that already exists there stays in use.
/// </summary>
internal static class DevelopmentDirectory
{
    /// <summary>The environment variable that selects another directory than the user's. A relative path starts at the data directory.</summary>
    public const string Variable = "CHIRPS_DEVELOPMENT_CERTIFICATES";

    /// <summary>Its name in the data directory.</summary>
    public const string Name = "dev-certs";

    /// <summary>Returns the directory for the nodes of a data directory.</summary>
    /// <exception cref="IOException">The data directory cannot be written.</exception>
    public static string For(string dataDirectory) => For(dataDirectory, Shared(dataDirectory));

    /// <param name="dataDirectory">The data directory.</param>
    /// <param name="shared">The user's directory; <see langword="null"/> for a user without a home directory.</param>
    internal static string For(string dataDirectory, string? shared)
    {
        var own = Path.GetFullPath(Path.Combine(dataDirectory, Name));
        if (Directory.Exists(own) || shared is null || shared == own)
        {
            return own;
        }

        try
        {
            // A link, and not only the other path: nodes of version 0.1.0 look for the authority in the data directory.
            Directory.CreateDirectory(shared);
            Directory.CreateDirectory(dataDirectory);
            Directory.CreateSymbolicLink(own, shared);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Another process was faster, or this user may not create links. If the user's directory could not be created, the data directory is used.
            return Directory.Exists(own) || !Directory.Exists(shared) ? own : shared;
        }

        return own;
    }

    /// <returns><see langword="null"/> for a user without a home directory, for example a service.</returns>
    private static string? Shared(string dataDirectory)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named)
        {
            return Path.GetFullPath(Path.Combine(dataDirectory, named));
        }

        var home = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        return home.Length > 0 ? Path.Combine(home, "chirps", Name) : null;
    }
}
