using System.Buffers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;

namespace Chirps.Grains.Federation;

/// <summary>Keeps the type and the message of an exception without a serializer, on the way from the grain's silo to the silo that has received the call.</summary>
/// <remarks>
/// Orleans sends a <see cref="CodecNotFoundException"/> in place of such an exception. So does this codec, with both texts added, so callers within the cluster get the same type as without it.
/// </remarks>
internal sealed class UnserializableExceptionCodec(IServiceProvider services) : IGeneralizedCodec
{
    private const string TypeKey = "Chirps.ExceptionType";
    private const string MessageKey = "Chirps.ExceptionMessage";

    /// <summary>Returns the type name and the message of the exception that an exception stands for; <see langword="null"/> if it stands for none.</summary>
    public static (string Type, string Message)? OriginalOf(Exception exception)
        => exception is CodecNotFoundException && exception.Data[TypeKey] is string type && exception.Data[MessageKey] is string message ? (type, message) : null;

    /// <summary>Orleans asks only about types without a generated codec. Other general codecs come first, also those that are registered later.</summary>
    public bool IsSupportedType(Type type)
        => typeof(Exception).IsAssignableFrom(type) && !services.GetServices<IGeneralizedCodec>().Any(other => other != this && other.IsSupportedType(type));

    public void WriteField<TBufferWriter>(ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type expectedType, object value)
        where TBufferWriter : IBufferWriter<byte>
    {
        var (type, message) = CallError.Describe((Exception)value);
        var substitute = new CodecNotFoundException($"Could not find a codec for type {type}. Its message: {message}") { Data = { [TypeKey] = type, [MessageKey] = message } };
        if (expectedType?.IsInstanceOfType(substitute) == false)
        {
            throw substitute; // a member of the exception's own type, which could not be read
        }

        writer.Session.CodecProvider.GetCodec(substitute.GetType()).WriteField(ref writer, fieldIdDelta, expectedType, substitute);
    }

    public object ReadValue<TInput>(ref Reader<TInput> reader, Field field) => throw new CodecNotFoundException($"Could not find a codec for type {field.FieldType}.");
}
