namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>
/// The rights of a user, granted globally, for a stream, or for a topic. Rights to manage include rights to read. Rights for
/// streams include their topics and messages.
/// </summary>
[Flags]
internal enum Rights
{
    None = 0,
    ManageServers = 1 << 0,
    ReadServers = 1 << 1,
    ManageUsers = 1 << 2,
    ReadUsers = 1 << 3,
    ManageStreams = 1 << 4,
    ReadStreams = 1 << 5,
    ManageTopics = 1 << 6,
    ReadTopics = 1 << 7,
    Poll = 1 << 8,
    Send = 1 << 9,
    All = (1 << 10) - 1,
}
