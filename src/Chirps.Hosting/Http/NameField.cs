using System.Text;

namespace Chirps.Hosting.Http;

/// <summary>A field of a request that names a topic, a channel or a key.</summary>
internal static class NameField
{
    /// <summary>Returns what is wrong with the name; <see langword="null"/> if it is valid. By default, its length must fit in the one byte that frames have for it.</summary>
    public static string? Problem(string field, string? name, int bytesMax = byte.MaxValue)
        => string.IsNullOrEmpty(name) || Encoding.UTF8.GetByteCount(name) > bytesMax ? $"{field}: must have 1 to {bytesMax} bytes" : null;
}
