namespace Chirps.Channels.Monitoring;

/// <summary>The categories of this package's log. They are released, and users filter by them, so they do not follow the names of classes.</summary>
internal static class LogCategories
{
    public const string Backend = "Chirps.Iggy.Backend.IggyBackend";
    public const string Host = "Chirps.Iggy.Backend.IggyHost";
    public const string Link = "Chirps.Iggy.Backend.IggyLink";
    public const string Outbox = "Chirps.Iggy.Backend.Outbox";
    public const string OutboxSender = "Chirps.Iggy.Backend.OutboxSender";
    public const string Publisher = "Chirps.Iggy.Backend.DurablePublisher";
    public const string ReaderLag = "Chirps.Iggy.Backend.ReaderLagWatch";
    public const string ReaderNames = "Chirps.Iggy.Backend.ReaderNameWatch";
    public const string Readers = "Chirps.Iggy.Backend.ChannelReader";
}
