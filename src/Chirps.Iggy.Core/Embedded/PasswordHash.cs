using System.Security.Cryptography;

namespace Chirps.Iggy.Embedded;

/// <summary>Stored passwords: salted, and slow to compute to hinder guessing.</summary>
internal static class PasswordHash
{
    private const int SaltBytes = 16;
    private const int HashBytes = 32;
    private const int Iterations = 100_000;

    public static string Make(string password)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        return Convert.ToBase64String([.. salt, .. Hash(password, salt)]);
    }

    /// <summary>Returns a hash that is as slow to compare as any other, and costs nothing to make.</summary>
    public static string OfNoPassword() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(SaltBytes + HashBytes));

    public static bool Matches(string password, string hash)
    {
        var bytes = Convert.FromBase64String(hash);
        return bytes.Length == SaltBytes + HashBytes && CryptographicOperations.FixedTimeEquals(Hash(password, bytes[..SaltBytes]), bytes.AsSpan(SaltBytes));
    }

    private static byte[] Hash(string password, byte[] salt) => Rfc2898DeriveBytes.Pbkdf2(password, salt, Iterations, HashAlgorithmName.SHA256, HashBytes);
}
