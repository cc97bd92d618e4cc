using System.Globalization;
using Chirps.Engine.Membership;

namespace Chirps.Clustering;

/// <summary>The process of a silo: its node and generation. Stored in the etag of the silo's row, which Orleans only compares and never interprets.</summary>
internal readonly record struct SiloProcess(MemberId Node, Generation Generation)
{
    /// <summary>Parses the process in an etag.</summary>
    /// <returns><see langword="null"/> if the etag contains none.</returns>
    public static SiloProcess? Parse(string etag)
        => etag.Split(' ') is [_, var generation, var node] && ulong.TryParse(generation, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && MemberId.TryParse(node, out var id)
            ? new SiloProcess(id, new Generation(number))
            : null;

    /// <summary>Returns the etag for a row that is written with the given version of the table.</summary>
    public string ToEtag(int version) => string.Create(CultureInfo.InvariantCulture, $"{version} {Generation.Value} {Node}");
}
