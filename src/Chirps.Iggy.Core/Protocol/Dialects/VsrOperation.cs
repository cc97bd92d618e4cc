using System.Collections.Frozen;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The operation codes in VSR frame headers.</summary>
internal static class VsrOperation
{
    /// <summary>A login.</summary>
    public const byte Register = 1;

    /// <summary>Any command that is not replicated. The header also contains the command code.</summary>
    public const byte Other = 2;

    /// <summary>A logout.</summary>
    public const byte Logout = 3;

    /// <summary>Updates a stream, topic or user (0.12).</summary>
    public const byte UpdateResource = 150;

    private const byte FirstMetadata = 128;
    private const byte LastMetadata = UpdateResource;
    private const byte CreateTopic = 132;
    private const byte CreatePartitions = 136;
    private const byte DeleteSegments = 138;
    private const byte StoreOffset = 161;
    private const byte DeleteOffset = 162;

    private static readonly FrozenDictionary<byte, IggyCommand> _commands = new Dictionary<byte, IggyCommand>
    {
        [Register] = IggyCommand.LoginRegister,
        [Logout] = IggyCommand.LogoutUser,
        [128] = IggyCommand.CreateStream,
        [129] = IggyCommand.UpdateStream,
        [130] = IggyCommand.DeleteStream,
        [131] = IggyCommand.PurgeStream,
        [CreateTopic] = IggyCommand.CreateTopic,
        [133] = IggyCommand.UpdateTopic,
        [134] = IggyCommand.DeleteTopic,
        [135] = IggyCommand.PurgeTopic,
        [CreatePartitions] = IggyCommand.CreatePartitions,
        [137] = IggyCommand.DeletePartitions,
        [DeleteSegments] = IggyCommand.DeleteSegments,
        [139] = IggyCommand.CreateGroup,
        [140] = IggyCommand.DeleteGroup,
        [141] = IggyCommand.CreateUser,
        [142] = IggyCommand.UpdateUser,
        [143] = IggyCommand.DeleteUser,
        [144] = IggyCommand.ChangePassword,
        [145] = IggyCommand.UpdatePermissions,
        [146] = IggyCommand.CreateToken,
        [147] = IggyCommand.DeleteToken,
        [148] = IggyCommand.JoinGroup,
        [149] = IggyCommand.LeaveGroup,
        [UpdateResource] = IggyCommand.UpdateResource,
        [160] = IggyCommand.SendMessages,
        [StoreOffset] = IggyCommand.StoreConsumerOffset,
        [DeleteOffset] = IggyCommand.DeleteConsumerOffset,
    }.ToFrozenDictionary();

    private static readonly FrozenDictionary<IggyCommand, byte> _operations = _commands
        .Select(pair => KeyValuePair.Create(pair.Value, pair.Key))
        .Append(KeyValuePair.Create(IggyCommand.LoginRegisterWithToken, Register))
        .ToFrozenDictionary();

    /// <summary>Returns the operation of a command.</summary>
    public static byte Of(IggyCommand command) => _operations.GetValueOrDefault(command, Other);

    /// <summary>Returns the command of an operation; <see cref="IggyCommand.None"/> if clients may not request it.</summary>
    public static IggyCommand CommandOf(byte operation) => _commands.GetValueOrDefault(operation, IggyCommand.None);

    /// <summary>Maps the operation in a reply to the requested one. Servers from 0.9 on run some operations under internal codes and reply with those.</summary>
    public static byte OfReply(byte operation) => operation switch
    {
        64 => CreateTopic,
        65 => CreatePartitions,
        68 => DeleteSegments,
        72 or 73 or 74 => UpdateResource,
        _ => operation,
    };

    /// <summary>Whether an operation advances the request number.</summary>
    public static bool Counts(byte operation) => operation is Logout or (>= FirstMetadata and <= LastMetadata);

    /// <summary>Whether a request carries a client-chosen value by which the server recognizes repeats (0.12).</summary>
    public static bool IsRepeatable(byte operation) => operation == Register || Counts(operation);

    /// <summary>Whether the body of a reply begins with a result section.</summary>
    public static bool HasResult(byte operation) => operation is (>= FirstMetadata and <= LastMetadata and not DeleteSegments) or StoreOffset or DeleteOffset;
}
