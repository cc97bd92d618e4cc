using System.Security.Cryptography;
using System.Text;

namespace Chirps.Grains.EventStream;

/// <summary>Ids that every silo finds by itself. They are stored, so the rule must never change.</summary>
internal static class DerivedId
{
    public static Guid Of(string text) => new(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16), bigEndian: true);
}
