using System.Runtime.CompilerServices;

// Every native signature of this assembly is blittable, so no marshaling code is generated.
[assembly: DisableRuntimeMarshalling]
