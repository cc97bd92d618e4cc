using System.Net.Sockets;
using Chirps.Node.Credentials;

namespace Chirps.Node;

/// <summary>The defaults that differ for a node with <see cref="SeedSource.Store"/>, so that a container needs no address and no volume.</summary>
internal static class StoreSeedDefaults
{
    /// <summary>One for the process, so that options that are read again have the same.</summary>
    private static readonly Lazy<string> _temporary = new(static () => Directory.CreateTempSubdirectory("chirps-").FullName);

    /// <summary>Whether the node listens on all interfaces although no address is configured. Development certificates are for one machine only.</summary>
    public static bool OpensAllInterfaces(MeshOptions options)
        => options.Mesh is { Seeds.AreInStore: true, HasListenAddress: false } && (options.Tls.IsConfigured || StoredCredentials.Exist(options.Mesh));

    /// <summary>Chooses the address and the directory. May create the directory. Can be repeated.</summary>
    public static void Apply(MeshOptions options)
    {
        ChooseAddress(options);
        ChooseDirectory(options.Mesh);
    }

    /// <summary>Chooses the listen address, without any effect on the machine.</summary>
    public static void ChooseAddress(MeshOptions options)
    {
        if (OpensAllInterfaces(options))
        {
            options.Mesh.DefaultHost = HasOnlyIPv6(options.Mesh) ? "[::]" : "0.0.0.0";
        }
    }

    /// <summary>Chooses a temporary directory if the default one does not exist and cannot be created. One that exists may have data, so it is never avoided.</summary>
    public static void ChooseDirectory(NodeOptions mesh, string workingDirectory = ".")
    {
        var mayBeTemporary = mesh is { Seeds.AreInStore: true, HasDataDirectory: false, TemporaryDirectory: null, Disk: not DiskKind.Lasting };
        if (!mayBeTemporary || TryCreate(Path.Combine(workingDirectory, mesh.DataDirectory)))
        {
            return;
        }

        try
        {
            mesh.TemporaryDirectory = _temporary.Value;
            mesh.MountedDisk = DiskKind.Temporary; // the next process does not find it, whatever its disk is
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The check of the default directory then stops the start, and names the option.
        }
    }

    private static bool HasOnlyIPv6(NodeOptions mesh)
    {
        if (Endpoints.TryParseAdvertised(mesh.AdvertiseAddress, out var advertised))
        {
            return advertised.AddressFamily == AddressFamily.InterNetworkV6;
        }

        return DefaultRoute.Source(AddressFamily.InterNetwork) is null && DefaultRoute.Source(AddressFamily.InterNetworkV6) is not null;
    }

    private static bool TryCreate(string directory)
    {
        try
        {
            DiskSync.MakeDirectory(Path.GetFullPath(directory));
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return Directory.Exists(directory);
        }
    }
}
