namespace Chirps.Iggy.Protocol;

/// <summary>The status of a response: zero, or an error code of Iggy. A code read from the wire may have no name here.</summary>
public enum IggyStatus : uint
{
    /// <summary>Success.</summary>
    Ok = 0,

    /// <summary>The command is unknown, or the payload does not match it.</summary>
    InvalidCommand = 3,

    /// <summary>The payload is malformed.</summary>
    InvalidFormat = 4,

    /// <summary>The server does not support the request.</summary>
    FeatureUnavailable = 5,

    /// <summary>The identifier is invalid.</summary>
    InvalidIdentifier = 6,

    /// <summary>The server is shutting down.</summary>
    Disconnected = 8,

    /// <summary>The token is unknown (classic), or the target of a write does not exist (VSR).</summary>
    ResourceNotFound = 20,

    /// <summary>The client missed its heartbeats. The server closes the connection.</summary>
    StaleClient = 30,

    /// <summary>The connection is not logged in.</summary>
    Unauthenticated = 40,

    /// <summary>The user lacks the permission.</summary>
    Unauthorized = 41,

    /// <summary>The user name or password is wrong.</summary>
    InvalidCredentials = 42,

    /// <summary>The length of the user name is invalid.</summary>
    InvalidUsername = 43,

    /// <summary>The length of the password is invalid.</summary>
    InvalidPassword = 44,

    /// <summary>The user status is invalid.</summary>
    InvalidUserStatus = 45,

    /// <summary>A user with this name already exists.</summary>
    UserExists = 46,

    /// <summary>The user is inactive.</summary>
    UserInactive = 47,

    /// <summary>The root user cannot be deleted.</summary>
    CannotDeleteUser = 48,

    /// <summary>The permissions of the root user cannot be changed.</summary>
    CannotChangePermissions = 49,

    /// <summary>An access token with this name already exists.</summary>
    TokenExists = 51,

    /// <summary>The user has reached the maximum number of access tokens.</summary>
    TooManyTokens = 52,

    /// <summary>The access token is unknown.</summary>
    InvalidToken = 53,

    /// <summary>The access token has expired.</summary>
    TokenExpired = 54,

    /// <summary>The request is not committed yet. The client may repeat the same request (VSR).</summary>
    TransientNotCommitted = 57,

    /// <summary>The request was not accepted. The client may repeat it, possibly on another server (VSR).</summary>
    TransientNotAccepted = 58,

    /// <summary>The request was already applied (VSR).</summary>
    AlreadyApplied = 59,

    /// <summary>The client is unknown. The server closes the connection.</summary>
    ClientNotFound = 100,

    /// <summary>The client id is zero.</summary>
    InvalidClientId = 101,

    /// <summary>The connection was closed.</summary>
    ConnectionClosed = 206,

    /// <summary>The stream does not exist.</summary>
    StreamNotFound = 1009,

    /// <summary>No stream has this name. In practice, servers respond with <see cref="StreamNotFound"/>.</summary>
    StreamNameNotFound = 1010,

    /// <summary>A stream with this name already exists.</summary>
    StreamNameExists = 1012,

    /// <summary>The topic does not exist or has no partitions.</summary>
    TopicNotFound = 2010,

    /// <summary>No topic has this name. In practice, servers respond with <see cref="TopicNotFound"/>.</summary>
    TopicNameNotFound = 2011,

    /// <summary>A topic with this name already exists.</summary>
    TopicNameExists = 2013,

    /// <summary>The number of partitions exceeds the limit of one call.</summary>
    TooManyPartitions = 2015,

    /// <summary>The partition does not exist.</summary>
    PartitionNotFound = 3007,

    /// <summary>No offset is stored for this consumer.</summary>
    ConsumerOffsetNotFound = 3021,

    /// <summary>The consumer could not be resolved.</summary>
    ConsumerNotResolved = 3022,

    /// <summary>The send contains no messages, or not as many as it states.</summary>
    InvalidMessageCount = 4009,

    /// <summary>The user headers of a message exceed their limit.</summary>
    HeadersTooBig = 4017,

    /// <summary>The payload of a message exceeds its limit.</summary>
    PayloadTooBig = 4022,

    /// <summary>A message does not match its checksum.</summary>
    InvalidMessageChecksum = 4027,

    /// <summary>The offset of an index entry in a send is not zero.</summary>
    NonZeroOffset = 4031,

    /// <summary>The timestamp of an index entry in a send is not zero.</summary>
    NonZeroTimestamp = 4032,

    /// <summary>An index entry is missing.</summary>
    MissingIndex = 4033,

    /// <summary>The index array has the wrong size.</summary>
    InvalidIndexesSize = 4034,

    /// <summary>The index array has the wrong number of entries.</summary>
    InvalidIndexesCount = 4035,

    /// <summary>The sizes of the messages do not add up.</summary>
    InvalidMessagesSize = 4036,

    /// <summary>The message is shorter than its header.</summary>
    TooSmallMessage = 4037,

    /// <summary>A message batch does not match its checksum (VSR).</summary>
    InvalidBatchChecksum = 4039,

    /// <summary>The option is unknown (VSR).</summary>
    UnknownOption = 4041,

    /// <summary>The value of the option is invalid (VSR).</summary>
    InvalidOptionValue = 4042,

    /// <summary>The offset is above the newest one of the partition.</summary>
    InvalidOffset = 4100,

    /// <summary>A reserved field is not zero.</summary>
    ReservedNotZero = 4101,

    /// <summary>The consumer group does not exist.</summary>
    GroupNotFound = 5000,

    /// <summary>No consumer group has this name. In practice, servers respond with <see cref="GroupNotFound"/>.</summary>
    GroupNameNotFound = 5003,

    /// <summary>A consumer group with this name already exists.</summary>
    GroupNameExists = 5004,

    /// <summary>The connection is not a member of the consumer group.</summary>
    NotAMember = 5006,

    /// <summary>The partition belongs to another member of the group (VSR).</summary>
    PartitionNotOwned = 5009,

    /// <summary>The connection already has a session (VSR).</summary>
    AlreadyAuthenticated = 14000,

    /// <summary>The session is invalid (VSR).</summary>
    InvalidSession = 14001,

    /// <summary>The session has expired (VSR).</summary>
    SessionExpired = 14002,

    /// <summary>The server does not support the protocol version (VSR).</summary>
    IncompatibleProtocol = 14003,

    /// <summary>The partition was deleted and created again since the client looked it up. The request had no effect (VSR 0.12).</summary>
    PartitionReplaced = 87,

    /// <summary>Another node of the cluster is the primary of the partition. The request had no effect (VSR 0.12).</summary>
    NotPrimary = 89,

    /// <summary>The client has too many waiting polls (VSR 0.12).</summary>
    TooManyWaits = 90,

    /// <summary>The number exceeds the partitions of the topic.</summary>
    InvalidPartitionCount = 2019,

    /// <summary>The option can be set only when its owner is created (VSR 0.12).</summary>
    OptionNotUpdatable = 4103,

    /// <summary>The option has no default to reset it to (VSR 0.12).</summary>
    OptionNotResettable = 4104,

    /// <summary>The option can be set only by the server (VSR 0.12).</summary>
    OptionReadOnly = 4105,

    /// <summary>The server does not support encryption (VSR 0.12).</summary>
    EncryptionUnavailable = 4106,

    /// <summary>The root user does not allow this change (VSR 0.12).</summary>
    RootUserFixed = 4108,

    /// <summary>The number of partitions of the topic is fixed (VSR 0.12).</summary>
    PartitionsFixed = 2023,

    /// <summary>The server no longer knows the result of a repeated request. It may have taken effect (VSR 0.12).</summary>
    RequestTooOld = 85,

    /// <summary>The stream, topic or group is being deleted. The request had no effect (VSR 0.12).</summary>
    DeletionInProgress = 88,

    /// <summary>The topic would have more copies than the cluster has servers (VSR 0.12).</summary>
    InvalidReplicationFactor = 2018,

    /// <summary>The stream has the maximum number of topics (VSR).</summary>
    TooManyTopics = 2021,

    /// <summary>The cluster has its configured maximum number of partitions (VSR 0.12).</summary>
    PartitionLimitReached = 2022,

    /// <summary>The partition has the maximum number of stored offsets (VSR).</summary>
    TooManyOffsets = 3024,

    /// <summary>A poll got no result inside the server. It may have stored its offset (VSR).</summary>
    PollTimedOut = 11001,
}
