using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Display;

/// <summary>Prints a received message as one line. The line is written in parts, so that a large payload is not copied.</summary>
internal static class MessageOutput
{
    /// <summary>Asks the node not to send the payload a second time as text. Nodes that do not know the parameter ignore it.</summary>
    public const string WithoutText = "&text=false";

    /// <summary>A multiple of three, so that only the last part of Base64 has padding.</summary>
    private const int PartBytes = 12 * 1024;

    /// <summary>Prints the node's JSON, with the field <c>text</c> filled in.</summary>
    public static void WriteJson(TextWriter output, string before, JsonElement message, ReadOnlyMemory<byte> payload, string after)
    {
        foreach (var part in new PayloadJson(message, payload, NodeClient.Json) { HasText = true, Prefix = before, Suffix = after }.Parts())
        {
            output.Write(Encoding.UTF8.GetString(part.Span));
        }

        output.WriteLine();
        output.Flush();
    }

    /// <summary>Prints a payload as text without control characters, or as Base64 if it is not UTF-8.</summary>
    public static void WriteText(TextWriter output, string before, ReadOnlySpan<byte> payload, string after)
    {
        var isText = Utf8.IsValid(payload);
        output.Write(isText ? before : $"{before}base64:");
        var letters = new char[Math.Min(payload.Length, PartBytes)];
        while (!payload.IsEmpty)
        {
            var taken = Math.Min(payload.Length, PartBytes);
            if (isText)
            {
                _ = Utf8.ToUtf16(payload, letters, out taken, out var count);
                output.Write(DisplayFormat.Line(new string(letters, 0, count)));
            }
            else
            {
                output.Write(Convert.ToBase64String(payload[..taken]));
            }

            payload = payload[taken..];
        }

        output.WriteLine(after);
        output.Flush();
    }
}
