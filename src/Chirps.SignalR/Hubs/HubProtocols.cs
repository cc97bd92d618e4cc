using System.Buffers;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Chirps.SignalR;

/// <summary>The protocols that the clients of a hub may use, such as JSON and MessagePack.</summary>
internal sealed class HubProtocols(IHubProtocolResolver resolver, IList<string>? supported)
{
    private readonly IHubProtocol[] _protocols = [.. resolver.AllProtocols.Where(protocol => supported?.Contains(protocol.Name, StringComparer.OrdinalIgnoreCase) != false)];

    public static SerializedMessage Serialize(HubMessage message, IHubProtocol protocol) => new(protocol.Name, protocol.GetMessageBytes(message));

    /// <summary>Serializes a message once for each protocol. Other instances cannot do that, because they do not know the types of its arguments.</summary>
    public SerializedMessage[] Serialize(HubMessage message) => Array.ConvertAll(_protocols, protocol => Serialize(message, protocol));

    /// <summary>Reads the result of a client, which another instance has passed on.</summary>
    public CompletionMessage ReadResult(SerializedMessage result, Type type)
    {
        var bytes = new ReadOnlySequence<byte>(result.Serialized);
        var protocol = Array.Find(_protocols, protocol => protocol.Name == result.ProtocolName);
        return protocol is not null && protocol.TryParseMessage(ref bytes, new ResultBinder(type), out var message) && message is CompletionMessage completion
            ? completion
            : throw new HubException($"The client's result cannot be read with the protocol '{result.ProtocolName}'.");
    }

    private sealed class ResultBinder(Type type) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => type;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => throw new NotSupportedException();

        public Type GetStreamItemType(string streamId) => throw new NotSupportedException();
    }
}
