using System.Security.Cryptography;

namespace Chirps.Node.Credentials;

/// <summary>The id of an invitation. No node has a list of invitations, so only its check digit can show that an id was mistyped.</summary>
internal static class InvitationId
{
    private const int Length = 12;
    private const string Digits = "0123456789abcdef";

    public static string New()
    {
        var random = RandomNumberGenerator.GetHexString(Length - 1, lowercase: true);
        return random + CheckDigit(random);
    }

    public static bool IsWellFormed(string id) => id.Length == Length && id.All(char.IsAsciiHexDigit);

    /// <summary>Returns whether the last digit of a well-formed id fits the others. Versions before 0.5 chose it at random.</summary>
    public static bool HasCheckDigit(string id) => char.ToLowerInvariant(id[^1]) == CheckDigit(id[..^1]);

    /// <summary>Odd weights reveal every single wrong digit, and different ones most swapped digits.</summary>
    private static char CheckDigit(string digits)
        => Digits[digits.Select(static (digit, index) => Digits.IndexOf(digit, StringComparison.OrdinalIgnoreCase) * ((2 * index) + 1)).Sum() % Digits.Length];
}
