namespace Chirps.Base;

internal static class ByteCopies
{
    /// <summary>Like <c>ToArray</c>, but does not first clear an array that it overwrites anyway.</summary>
    public static byte[] ToOwnArray(this ReadOnlySpan<byte> bytes)
    {
        var array = GC.AllocateUninitializedArray<byte>(bytes.Length);
        bytes.CopyTo(array);
        return array;
    }
}
