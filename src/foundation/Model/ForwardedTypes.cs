using System.Runtime.CompilerServices;
using Milena.Model;

// Programs compiled against 0.4.0 or earlier look for these types of Milena.Platform in this assembly.
[assembly: TypeForwardedTo(typeof(DiskReserve))]
[assembly: TypeForwardedTo(typeof(DropCause))]
[assembly: TypeForwardedTo(typeof(DropReport))]
[assembly: TypeForwardedTo(typeof(Invariant))]
[assembly: TypeForwardedTo(typeof(MemoryLimitException))]
[assembly: TypeForwardedTo(typeof(MemoryReservation))]
[assembly: TypeForwardedTo(typeof(ServiceMemory))]
