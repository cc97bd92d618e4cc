using System.Runtime.CompilerServices;
using Chirps.Grains;

[assembly: TypeForwardedTo(typeof(ChirpsClientBuilderExtensions))]
