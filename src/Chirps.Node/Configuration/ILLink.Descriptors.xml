<linker>
  <!-- OptionsReader finds options by reflection, which the trimmer cannot see. -->
  <assembly fullname="Chirps.Node">
    <type fullname="Chirps.Node.*Options" preserve="all" />
  </assembly>
</linker>
