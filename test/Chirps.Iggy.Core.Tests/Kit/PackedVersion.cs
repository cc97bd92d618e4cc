namespace Chirps.Tests.Iggy.Protocol;

/// <summary>Protocol versions of Iggy in their encoded form.</summary>
internal static class PackedVersion
{
    public static uint Of(string text)
    {
        var parts = Version.Parse(text);
        return ((uint)parts.Major << 20) | ((uint)parts.Minor << 10) | (uint)parts.Build;
    }
}
