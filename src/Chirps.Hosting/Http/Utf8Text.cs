using System.Text;
using System.Text.Unicode;

namespace Chirps.Hosting.Http;

/// <summary>Converts payloads and values to text for display.</summary>
internal static class Utf8Text
{
    /// <returns>The text; <see langword="null"/> if the bytes are not valid UTF-8.</returns>
    public static string? Of(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;
}
