using System.Text;
using Microsoft.Net.Http.Headers;

namespace Chirps.Hosting.Http;

/// <summary>Prepares the charset of a JSON body. ASP.NET Core fails on a name that is quoted or unknown, and turns the bytes that ASCII lacks into question marks.</summary>
internal static class BodyCharset
{
    /// <exception cref="BadHttpRequestException">The charset is not supported.</exception>
    public static void Normalize(HttpRequest request)
    {
        if (!request.HasJsonContentType() || request.GetTypedHeaders().ContentType is not { Charset.HasValue: true } type)
        {
            return;
        }

        var name = HeaderUtilities.RemoveQuotes(type.Charset).ToString();
        try
        {
            var encoding = name.Equals("utf8", StringComparison.OrdinalIgnoreCase) ? Encoding.UTF8 : Encoding.GetEncoding(name);
            type.Encoding = encoding is ASCIIEncoding ? Encoding.UTF8 : encoding;
            request.ContentType = type.ToString();
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            throw new BadHttpRequestException($"the charset '{name}' is not supported; send UTF-8", StatusCodes.Status415UnsupportedMediaType);
        }
    }
}
