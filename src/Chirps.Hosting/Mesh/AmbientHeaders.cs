namespace Chirps.Hosting;

/// <summary>Adds the headers of the application's callback to those of a send. The headers of the send win.</summary>
internal sealed class AmbientHeaders(Func<MessageHeaders?> current)
{
    public MessageHeaders? AddTo(MessageHeaders? given)
    {
        if (current() is not { Count: > 0 } ambient)
        {
            return given;
        }

        return given is { Count: > 0 } ? new MessageHeaders(ambient.Where(header => !given.ContainsKey(header.Key)).Concat(given)) : ambient;
    }

    /// <summary>Returns the options of a message for a topic. The adapters use <see cref="IMesh"/> as an application does, so only their topics identify their messages.</summary>
    public SendOptions? AddTo(SendOptions? options, string topic)
    {
        var isOfAdapter = topic.AsSpan().StartsWith("signalr.") || topic.AsSpan().StartsWith("fusioncache.");
        if (isOfAdapter || AddTo(options?.Headers) is not { } headers)
        {
            return options;
        }

        return (options ?? new SendOptions()) with { Headers = headers };
    }

    /// <summary>Returns the options of a request, which then stay the same for each member that is asked.</summary>
    public MeshRequestOptions AddTo(MeshRequestOptions options)
        => options.HasAllHeaders ? options : options with { Headers = AddTo(options.Headers), HasAllHeaders = true };
}
