using System.ComponentModel;
using System.Globalization;

namespace Chirps;

/// <summary>Lets Json.NET, which stores the state of grains, read a <see cref="NodeId"/> that is the key of a dictionary.</summary>
internal sealed class NodeIdFromText : TypeConverter
{
    public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) => sourceType == typeof(string);

    public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) => value is "" ? default : new NodeId((string)value);

    /// <summary>Otherwise Json.NET would expect a string wherever it has stored a node id as an object.</summary>
    public override bool CanConvertTo(ITypeDescriptorContext? context, Type? destinationType) => false;
}
