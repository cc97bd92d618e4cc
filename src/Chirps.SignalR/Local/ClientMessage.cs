namespace Chirps.SignalR.Local;

/// <summary>A message that is serialized for one or more hub protocols. All its receivers share the bytes.</summary>
internal readonly struct ClientMessage(SerializedMessage[] forms)
{
    public SerializedHubMessage ForSignalR { get; } = new(forms);

    /// <summary>Returns its size in a protocol; <see langword="null"/> if it was not serialized for that one.</summary>
    public int? BytesFor(string protocol)
    {
        foreach (var form in forms)
        {
            if (form.ProtocolName == protocol)
            {
                return form.Serialized.Length;
            }
        }

        return null;
    }
}
