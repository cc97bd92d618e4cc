namespace Chirps.Hosting;

/// <summary>A serializer of another format whose topics may still have messages in JSON.</summary>
internal interface IReadsJson
{
    /// <summary>Returns the serializer for a message if it is JSON, and otherwise <see langword="null"/>.</summary>
    JsonMeshSerializer? JsonReaderOf(ReadOnlySpan<byte> bytes);
}
