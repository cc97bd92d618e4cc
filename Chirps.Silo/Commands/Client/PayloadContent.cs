using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Chirps.Hosting.Http;

namespace Chirps.Silo.Commands.Client;

/// <summary>The body of a request whose field <c>base64</c> is encoded while it is sent.</summary>
internal sealed class PayloadContent : HttpContent
{
    private readonly PayloadJson _json;

    public PayloadContent(object request, ReadOnlyMemory<byte> payload)
    {
        _json = new PayloadJson(JsonSerializer.SerializeToElement(request, NodeClient.Json), payload, NodeClient.Json);
        Headers.ContentType = new MediaTypeHeaderValue("application/json", "utf-8");
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken) => _json.WriteAsync(stream, cancellationToken);

    protected override bool TryComputeLength(out long length)
    {
        length = _json.Parts().Sum(static part => (long)part.Length);
        return true;
    }
}
