using System.Text;

namespace Chirps.Hosting.Http;

/// <summary>The fields <c>text</c>, <c>base64</c> and <c>count</c> of the requests that send or publish messages.</summary>
internal static class PayloadFields
{
    private const int CountMax = 1_000_000;

    /// <summary>Returns what is wrong with the fields; <see langword="null"/> if they are valid.</summary>
    public static string? Problem(string? text, string? base64, int count)
    {
        if (text is not null && base64 is not null)
        {
            return "text, base64: set only one of them";
        }

        if (base64 is not null && !Convert.TryFromBase64String(base64, new byte[base64.Length], out _))
        {
            return "base64: is not valid Base64";
        }

        return count is < 1 or > CountMax ? $"count: must be 1 to {CountMax}" : null;
    }

    public static byte[] Bytes(string? text, string? base64) => base64 is not null ? Convert.FromBase64String(base64) : Encoding.UTF8.GetBytes(text ?? "");
}
