namespace Chirps.Iggy.Protocol;

/// <summary>The command codes of Iggy. A code read from the wire may have no name here.</summary>
internal enum IggyCommand : uint
{
    /// <summary>No command. Stands for a frame too short to contain a code.</summary>
    None = 0,
    Ping = 1,
    GetStats = 10,
    GetSnapshot = 11,
    GetClusterMetadata = 12,

    /// <summary>VSR only.</summary>
    DescribeOptions = 13,

    /// <summary>0.12 only. Continues a session on another connection.</summary>
    BindSession = 15,

    /// <summary>0.12 only. Replaces the update commands of streams, topics and users.</summary>
    UpdateResource = 16,

    /// <summary>0.12 only.</summary>
    GetChanges = 17,
    GetMe = 20,
    GetClient = 21,
    GetClients = 22,
    GetUser = 31,
    GetUsers = 32,
    CreateUser = 33,
    DeleteUser = 34,
    UpdateUser = 35,
    UpdatePermissions = 36,
    ChangePassword = 37,

    /// <summary>Classic only.</summary>
    LoginUser = 38,
    LogoutUser = 39,

    /// <summary>VSR only. The code is not on the wire: password and token logins share one operation.</summary>
    LoginRegister = 40,
    GetTokens = 41,
    CreateToken = 42,
    DeleteToken = 43,

    /// <summary>Classic only.</summary>
    LoginWithToken = 44,

    /// <summary>VSR only.</summary>
    LoginRegisterWithToken = 45,
    PollMessages = 100,
    SendMessages = 101,
    FlushUnsavedBuffer = 102,

    /// <summary>0.12 only. Returns the current incarnation of a partition, which requests about it must name.</summary>
    GetRoute = 105,

    /// <summary>0.12 only. A poll that waits until there are messages or its time is up.</summary>
    PollAndWait = 106,

    /// <summary>0.12.0 only. Waits until one of several partitions has messages.</summary>
    WaitForMessages = 107,

    /// <summary>0.12 only. Cancels another request that waits; has no response.</summary>
    CancelWait = 108,

    /// <summary>From 0.12.1 on. A poll of several partitions that can wait.</summary>
    Fetch = 109,
    GetConsumerOffset = 120,
    StoreConsumerOffset = 121,
    DeleteConsumerOffset = 122,

    /// <summary>0.11.0 only, from Iggy 0.9.0 on. Returns the primary that stores the offsets of a partition.</summary>
    GetOffsetRoute = 123,
    GetStream = 200,
    GetStreams = 201,
    CreateStream = 202,
    DeleteStream = 203,
    UpdateStream = 204,
    PurgeStream = 205,
    GetTopic = 300,
    GetTopics = 301,
    CreateTopic = 302,
    DeleteTopic = 303,
    UpdateTopic = 304,
    PurgeTopic = 305,
    CreatePartitions = 402,
    DeletePartitions = 403,
    DeleteSegments = 503,
    GetGroup = 600,
    GetGroups = 601,
    CreateGroup = 602,
    DeleteGroup = 603,
    JoinGroup = 604,
    LeaveGroup = 605,

    /// <summary>VSR only.</summary>
    SyncGroup = 606,

    /// <summary>Embedded server only. Waits until anything is stored or changed on the server.</summary>
    WaitForChange = 9001,
}
